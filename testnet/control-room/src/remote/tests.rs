use super::RemoteNode;

#[test]
fn nodes_have_the_names_of_their_hosts() {
    let read = |text: &str| {
        let node = RemoteNode::new(text, 39741).unwrap();
        (node.name, node.place)
    };
    let node = |name: &str, place: &str| (name.to_owned(), place.to_owned());
    assert_eq!(read("node-1"), node("node-1", "node-1:39741"));
    assert_eq!(read("tally-0.nodes:9741"), node("tally-0", "tally-0.nodes:9741"));
    assert_eq!(read("192.0.2.7"), node("192.0.2.7:39741", "192.0.2.7:39741"));
    assert_eq!(read("[::1]:80"), node("[::1]:80", "[::1]:80"));
    assert_eq!(read("[::1]"), node("[::1]:39741", "[::1]:39741"));
    assert_eq!(read("::1"), read("[::1]"));
    assert_eq!(read("9741"), read("127.0.0.1:9741"));
    assert_eq!(read("http://node-1:7/"), node("node-1", "node-1:7"));
}

#[test]
fn wrong_addresses_are_refused() {
    for text in ["", "node:70000", "two words", "https://node:1", "http://node:1/path"] {
        let error = RemoteNode::new(text, 1).unwrap_err().to_string();
        assert!(error.contains("is not the address of a node"), "{error}");
    }
}
