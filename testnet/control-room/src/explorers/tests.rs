use std::net::TcpListener;

use futures_util::FutureExt;
use tally_net::network::Addresses;
use tally_primitives::hash::BlockHash;
use tally_rpc::client::Auth;
use tally_ui::model::NetworkView;
use tally_ui::view_model::Setup;

use super::*;

#[test]
fn redirects_stay_inside_the_explorer() {
    let stays = |location: &str| is_below("/explorer/node-1", &location.parse().expect("a header"));

    for page in ["/", "/block/7", "/tx/ab?block=cd#input-0"] {
        assert!(stays(&format!("/explorer/node-1{page}")), "{page}");
    }
    for page in ["0/", "/../../room.js", "/%2e%2e/", "/.\t./", "/\\x"] {
        assert!(!stays(&format!("/explorer/node-1{page}")), "{page}");
    }
    assert!(!stays("/") && !stays("//other.example/explorer/node-1/"));
}

#[test]
fn a_node_cannot_name_another_machine() {
    let far = "192.0.2.1:80".parse().expect("an address");
    let addresses = Some(Addresses { listen: far, rpc: far, web: Some(far), stratum: None });
    let node = NodeState { name: "node-1".to_owned(), pid: Some(1), addresses };

    assert_eq!(local_explorer(&node), Err(Failure::NoExplorer));
    assert_eq!(local_explorer(&NodeState { pid: None, ..node }), Err(Failure::Stopped));
}

#[test]
fn a_silent_node_times_out() {
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = silent.local_addr().expect("an address");
    let navigation = Navigation { node: "node-1".to_owned(), nodes: Vec::new(), page: String::new() };
    let request = PageRequest {
        address,
        page: WantedPage::default(),
        navigation,
        prefix: path_of("node-1"),
        accept: None,
        token: None,
    };

    assert_eq!(request.fetch("", Duration::from_millis(20)).err(), Some(Failure::TooSlow));
}

#[test]
fn a_room_for_other_machines_needs_the_token() {
    let audience = Audience::of_open_room("0.0.0.0:8080".parse().expect("an address"), &"secret".into());
    let audience = audience.expect("random bytes");
    let Audience::Owner { cookie, .. } = &audience else { panic!("the explorers are open") };
    let admits = |name: &str, value: &str| {
        audience.admits(&HeaderMap::from_iter([(name.parse().expect("a name"), value.parse().expect("a value"))]))
    };

    assert!(admits("x-tally-token", "secret") && admits("cookie", &format!("other=1; {cookie}")));
    assert!(!admits("x-tally-token", "wrong") && !admits("cookie", "tally-explorers-8080="));
    assert!(!admits("host", "localhost:8080") && !cookie.contains("secret"));
}

#[tokio::test]
async fn the_queue_of_requests_is_bounded() {
    let network = NetworkView {
        name: "t".to_owned(),
        spacing_seconds: 1,
        genesis: BlockHash::ZERO,
        watched: false,
        can_upgrade: false,
    };
    let hub = Hub::new(Setup { network, names: vec![], links: vec![], wallets: vec![] }, |_| Auth::None);
    let proxy = Proxy {
        hub,
        audience: Audience::Visitors { key: "no-key".into() },
        requests: Semaphore::new(1),
        fetches: Arc::new(Semaphore::new(0)),
        inquiries: Arc::default(),
    };
    let page = WantedPage::default();
    let headers = HeaderMap::new();
    let ask = || Box::pin(proxy.forward("node-1", &page, &headers));

    let mut waiting = ask();
    assert!((&mut waiting).now_or_never().is_none());
    assert_eq!(ask().now_or_never().and_then(Result::err), Some(Failure::Busy));

    proxy.fetches.add_permits(1);
    assert_eq!(waiting.await.err(), Some(Failure::UnknownNode));
}
