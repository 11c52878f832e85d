use super::*;

fn settings(speed: f64, is_cut: bool) -> Desired {
    let links = [(Link { from: 1, to: 0 }, DesiredLink { is_cut, ..DesiredLink::default() })].into();
    Desired { speed, links, ..Desired::default() }
}

#[test]
fn the_settings_before_the_scene_come_back() {
    let mut changes = Changes::default();
    changes.record(&settings(0.25, true), &settings(1.0, false));
    changes.record(&settings(1.0, false), &settings(0.0, false));

    assert_eq!(changes.undo(), [Action::Cut { a: node_name(0), b: node_name(1) }, Action::Speed { factor: 0.25 }]);
}

#[test]
fn the_users_pause_outlasts_the_scene() {
    let mut changes = Changes::default();
    changes.record(&settings(1.0, false), &settings(0.0, true));
    changes.overrule(&Action::Speed { factor: 0.0 }, &settings(0.0, true), &settings(0.0, true));

    assert_eq!(changes.undo(), [Action::Heal { a: Some(node_name(0)), b: Some(node_name(1)) }]);
}

#[test]
fn a_scene_lasts_until_its_last_page_closes() {
    let scene = Arc::new(Scene::default());
    let start = Instant::now();
    let is_over = |limits: u32| lock(&scene.pages).is_deserted_for(RELOAD_LIMIT, start + limits * RELOAD_LIMIT);
    let [first, second, _onlooker] = [1, 2, 3].map(|page| scene.connect(page));
    scene.join(1);
    scene.join(2);

    drop(first);
    assert!(!is_over(0) && !is_over(1));

    drop(second);
    assert!(!is_over(2), "the page may be reloading");
    assert!(is_over(3));
}
