//! The CPU quota that Linux sets for a control group, as after `docker run --cpus 0.5`.

use std::path::Path;

use tally_process::files::{MAX_SMALL_BYTES, read_text};

/// How many cores' time this process may use. `None` without a quota, and on other systems.
pub(super) fn cpu_quota() -> Option<f64> {
    lowest_quota(Path::new("/sys/fs/cgroup"), &read_text(Path::new("/proc/self/cgroup"), MAX_SMALL_BYTES).ok()?)
}

/// `groups` has lines such as `0::/GROUP`, or `4:cpu,cpuacct:/GROUP` for version 1 of cgroups.
pub(super) fn lowest_quota(root: &Path, groups: &str) -> Option<f64> {
    let mut quotas = Vec::new();
    for (controllers, group) in groups.lines().filter_map(|line| line.split_once(':')?.1.split_once(':')) {
        let top = match controllers {
            "" => root.to_owned(),
            _ if controllers.split(',').any(|name| name == "cpu") => root.join("cpu"),
            _ => continue,
        };

        // The parent groups limit the process too. In a container, the top is the container's own group.
        let with_parents = Path::new(group.trim_start_matches('/')).ancestors();
        quotas.extend(with_parents.filter_map(|group| quota_in(&top.join(group))));
    }
    quotas.into_iter().min_by(f64::total_cmp)
}

/// A quota is a number of microseconds in each period. Without one, that number is `max` or -1.
fn quota_in(group: &Path) -> Option<f64> {
    let read = |name: &str| read_text(&group.join(name), MAX_SMALL_BYTES).ok();
    let text = read("cpu.max").or_else(|| Some(read("cpu.cfs_quota_us")? + &read("cpu.cfs_period_us")?))?;

    let mut numbers = text.split_whitespace().map(|number| number.parse::<f64>().ok().filter(|number| *number > 0.0));
    Some(numbers.next()?? / numbers.next()??)
}
