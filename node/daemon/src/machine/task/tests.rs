use tokio::runtime::Builder;

use super::start_runtime;

#[test]
fn a_refused_thread_is_an_error_inside_a_runtime() {
    let outer = Builder::new_current_thread().build().unwrap();

    // No system has room for such a stack.
    let start = async { start_runtime(Builder::new_multi_thread().worker_threads(1).thread_stack_size(1 << 60)) };
    assert!(outer.block_on(start).is_err());
}
