// The first line of the details with the most important figures, and the news.

import { byId, html, setText } from "../common/dom.js";
import { say } from "../common/words.js";

const SHOWN = 8;

export function drawHead(model) {
    const { running } = model;
    const height = running.reduce((most, node) => Math.max(most, node.height ?? 0), 0);
    setText(byId("name"), model.network.name);
    setText(byId("height"), String(height));
    setText(byId("running"), say("details.of", { some: running.length, all: model.nodes.size }));
    setText(byId("waiting"), String(running.reduce((most, node) => Math.max(most, node.mempool ?? 0), 0)));
}

export function drawNews(model) {
    const items = model.news
        .slice(0, SHOWN)
        .map(({ text, ms }) => html("li", {}, html("span", { class: "faint" }, model.clock(ms)), ` ${text}`));
    byId("news").replaceChildren(...items);
    // Screen readers read only the newest line.
    setText(byId("latest"), model.news[0]?.text ?? "");
}
