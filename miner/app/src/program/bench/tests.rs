use std::time::Duration;

use serde_json::Value;
use tally_kernels::{BIP_320_MASK, kernel};
use tally_primitives::pow::CompactTarget;

use super::{Layout, Measured, Run, clock, json_lines, measure, ratio_to_scalar, report, together};
use crate::program::args::BenchArgs;

/// A measurement on a machine with two cores.
fn row(kernel: &'static str, threads: usize, hashes: u64, seconds: f64, cpu_seconds: Option<f64>) -> Measured {
    let (versions, cpu_hashes, cycles_at_least) = (1, hashes, None);
    Measured {
        quota: None,
        kernel,
        threads,
        cores: threads.min(2),
        versions,
        hashes,
        seconds,
        cpu_hashes,
        cpu_seconds,
        cycles_at_least,
    }
}

/// A run at 3 GHz, without a testnet.
fn run_of(rows: Vec<Measured>) -> Run {
    Run { rows, clock: 3e9, testnet_target: None }
}

#[test]
fn ratios_compare_cpu_time_of_equal_threads() {
    let rows = [
        row("scalar", 1, 1_000_000, 1.0, Some(0.5)),
        row("scalar", 2, 3_000_000, 1.0, Some(2.0)),
        row("fast", 1, 4_000_000, 2.0, Some(1.0)),
    ];
    assert_eq!(ratio_to_scalar(&rows[2], &rows), Some(2.0));
    assert_eq!(ratio_to_scalar(&rows[1], &rows), Some(1.0));
    assert_eq!(ratio_to_scalar(&row("fast", 3, 1, 1.0, None), &rows), None);
}

#[test]
fn without_cpu_time_ratios_are_by_the_wall() {
    let rows = [row("scalar", 1, 1_000_000, 1.0, None), row("fast", 1, 6_000_000, 2.0, None)];
    assert_eq!(ratio_to_scalar(&rows[1], &rows), Some(3.0));
    assert_eq!((rows[1].mhs(), rows[1].mhs_per_cpu_second()), (3.0, None));
}

#[test]
fn cycles_follow_from_cpu_time() {
    let fast = Measured { cycles_at_least: Some(75.0), ..row("fast", 2, 1, 1.0, Some(2.0)) };
    let fast = Measured { cpu_hashes: 60_000_000, ..fast };
    assert_eq!((fast.cycles_per_hash(3e9), fast.share_of_bound(3e9)), (Some(100.0), Some(0.75)));
    assert_eq!(row("fast", 1, 1, 1.0, None).cycles_per_hash(3e9), None);
    assert_eq!(row("slow", 1, 1, 1.0, Some(1.0)).share_of_bound(3e9), None);
}

#[test]
fn the_mask_limits_how_many_versions_go_together() {
    for kernel in kernel::all() {
        assert_eq!(together(*kernel, 0), 1);
        assert!(together(*kernel, 0x2000) <= 2);
        assert_eq!(together(*kernel, BIP_320_MASK), kernel.versions());
    }
}

#[test]
fn a_clock_runs() {
    assert!((1e7..1e11).contains(&clock()), "{} Hz", clock());
}

#[test]
fn the_kernels_are_measured_in_one_run() {
    let kernels: Vec<_> = kernel::all().iter().copied().filter(|kernel| kernel.is_available()).collect();
    let args = BenchArgs {
        kernel: Vec::new(),
        threads: vec![1, 2],
        versions: None,
        pin: false,
        limit: None,
        seconds: Some(Duration::from_millis(50)),
        details: false,
        json: false,
    };
    let rows = measure(&args, |_| {}).unwrap().rows;
    let names: Vec<(&str, usize)> = rows.iter().map(|row| (row.kernel, row.threads)).collect();
    let expected: Vec<(&str, usize)> =
        [1, 2].into_iter().flat_map(|threads| kernels.iter().map(move |kernel| (kernel.name(), threads))).collect();
    assert_eq!(names, expected);
    assert!(rows.iter().all(|row| row.hashes > 0 && row.cpu_hashes >= row.hashes && row.seconds >= 0.05));
}

#[test]
fn over_limit_is_a_fraction_of_the_limit() {
    let row = row("scalar", 1, 3_060, 3.0, None);
    assert!((row.over_limit(1_000.0) - 0.02).abs() < 1e-12);
    assert!((row.over_limit(2_040.0) + 0.5).abs() < 1e-12);
}

#[test]
fn a_busy_machine_gets_a_warning() {
    // One thread happens to be ahead, but two would be on an idle machine.
    let rows = vec![row("fast", 1, 9_000_000, 1.0, Some(0.9)), row("fast", 2, 5_000_000, 1.0, Some(0.5))];
    let run = run_of(rows);
    let expected = "\
9.0 million hashes a second (MH/s), with fast on 1 thread
warning: the machine is busy: fast on 2 threads got 25 % of the CPU time.
An idle machine would reach about 20.0 MH/s.
";
    let text = report(&run, None, Layout::Summary);
    assert!(text.starts_with(expected), "{text}");
    assert!(json_lines(&run, None).contains(r#""mhs_if_idle":20.0"#));
}

#[test]
fn a_quota_is_not_a_busy_machine() {
    let under_quota =
        |quota| run_of(vec![Measured { quota: Some(quota), ..row("fast", 1, 1_000_000, 1.0, Some(0.1)) }]);

    let text = report(&under_quota(0.1), None, Layout::Summary);
    assert!(text.contains("allows only 10 % of one core") && !text.contains("busy"), "{text}");

    let text = report(&under_quota(0.5), None, Layout::Summary);
    assert!(text.contains("An idle machine would reach about 5.0 MH/s."), "{text}");
}

#[test]
fn the_lowest_quota_of_all_groups_counts() {
    let root = tempfile::tempdir().unwrap();
    for (file, text) in [
        ("box/cpu.max", "50000 100000\n"),
        ("box/job/cpu.max", "max 100000\n"),
        ("cpu/cpu.cfs_quota_us", "-1\n"),
        ("cpu/cpu.cfs_period_us", "100000\n"),
        ("cpu/old/cpu.cfs_quota_us", "25000\n"),
        ("cpu/old/cpu.cfs_period_us", "100000\n"),
    ] {
        let path = root.path().join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    let quota = |groups| super::quota::lowest_quota(root.path(), groups);
    assert_eq!(quota("0::/box/job"), Some(0.5));
    assert_eq!(quota("4:cpu,cpuacct:/old\n0::/box"), Some(0.25));
    assert_eq!(quota("3:cpuset:/old\n1:cpu:/\n0::/"), None);
}

#[test]
fn other_reasons_for_little_cpu_time_get_no_warning() {
    for (reason, row, limit) in [
        ("a little noise", row("fast", 2, 1_000, 1.0, Some(1.8)), None),
        ("more threads than cores", row("fast", 8, 1_000, 1.0, Some(2.0)), None),
        ("a limit", row("fast", 2, 1_000, 1.0, Some(0.1)), Some(1_000.0)),
        ("unknown CPU time", row("fast", 2, 1_000, 1.0, None), None),
    ] {
        let run = run_of(vec![row]);
        assert!(!report(&run, limit, Layout::Summary).contains("warning"), "{reason}");
        assert!(json_lines(&run, limit).contains(r#""mhs_if_idle":null"#), "{reason}");
    }
}

#[test]
fn the_first_line_has_the_best_hash_rate() {
    let rows = vec![
        row("scalar", 1, 1_000_000, 1.0, None),
        row("scalar", 2, 2_000_000, 1.0, None),
        row("fast", 2, 8_000_000, 1.0, None),
    ];
    let expected = "\
8.0 million hashes a second (MH/s), with fast on 2 threads

  fast       8.0  ████████████████████████████████████████
  scalar     2.0  ██████████
";
    let text = report(&run_of(rows.clone()), None, Layout::Pipe);
    assert!(text.starts_with(expected) && !text.contains("bound"), "{text}");
    let known = Measured { cycles_at_least: Some(300.0), cpu_seconds: Some(1.0), ..rows[2].clone() };
    let text = report(&run_of(vec![known]), None, Layout::Pipe);
    assert!(text.contains("bound") && text.contains(" 80 % "), "{text}");
}

/// 70 MH/s at best, beside a testnet whose blocks take 1.4 million hashes.
fn run_beside_a_testnet() -> Run {
    let rows = vec![row("scalar", 2, 7_000_000, 1.0, None), row("fast", 2, 70_000_000, 1.0, None)];
    let target = CompactTarget::from_bits(0x1e0c_0000).to_target().unwrap();
    Run { testnet_target: Some(target), ..run_of(rows) }
}

#[test]
fn the_time_to_a_block_follows_the_bars() {
    let expected = "\
70.0 million hashes a second (MH/s), with fast on 2 threads

  fast      70.0  ████████████████████████████████████████
  scalar     7.0  ████

On average, this processor alone would find a block
  of your testnet             every 0.02 s
  of Bitcoin in January 2009  every 61 s
  of Bitcoin in April 2024    every 168 million years

Add --details for a table of all measurements.
";
    assert_eq!(report(&run_beside_a_testnet(), None, Layout::Summary), expected);

    let alone = Run { testnet_target: None, ..run_beside_a_testnet() };
    assert!(report(&alone, None, Layout::Summary).contains("a block\n  of Bitcoin in January 2009"));
}

#[test]
fn each_json_line_has_its_own_block_times() {
    let text = json_lines(&run_beside_a_testnet(), None);
    let rows: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();

    for (chain, seconds) in [("testnet", 0.019_973), ("bitcoin_2009", 61.357), ("bitcoin_2024", 5.300_5e15)] {
        let ratio = |row: &Value| row["seconds_to_block"][chain].as_f64().unwrap() / seconds;
        assert!((ratio(&rows[0]) - 10.0).abs() < 1e-3, "{chain}: {text}");
        assert!((ratio(&rows[1]) - 1.0).abs() < 1e-4, "{chain}: {text}");
    }

    let alone = Run { testnet_target: None, ..run_beside_a_testnet() };
    assert!(json_lines(&alone, None).contains(r#""testnet":null"#));
}

#[test]
fn a_run_without_hashes_has_no_block_times() {
    let run = run_of(vec![row("fast", 1, 0, 0.1, None)]);
    assert!(!report(&run, Some(1.0), Layout::Summary).contains("block"));
    assert!(json_lines(&run, Some(1.0)).contains(r#""seconds_to_block":null"#));
}

#[test]
fn the_table_of_many_cores_fits_a_terminal() {
    let on_many_cores =
        |name, hashes| Measured { cores: 128, cycles_at_least: Some(60.0), ..row(name, 128, hashes, 5.0, Some(640.0)) };
    let run = run_of(vec![on_many_cores("scalar", 1_600_000_000), on_many_cores("fast", 22_400_000_000)]);

    let text = report(&run, None, Layout::Details);
    assert!(text.contains("bound") && text.lines().all(|line| line.chars().count() <= 80), "{text}");
    assert!(report(&run, None, Layout::Pipe).contains(" 22400000000 "));
}
