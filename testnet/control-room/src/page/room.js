// Connects the page to a running network.

import { Connection, openExplorer, takeToken } from "./connection.js";
import { isForNotes } from "../../../ui/src/page/course/lecture/notes.js";
import { Page } from "../../../ui/src/page/page.js";
import { say } from "../../../ui/src/page/common/words.js";

// All pages of our servers have this frame, and the others speak English.
document.querySelector("header.site nav a").textContent = say("page.control-room");
document.querySelector("a.skip").textContent = say("page.skip");

const token = takeToken();
if (!isForNotes()) {
    const connection = new Connection(token);
    const page = new Page(connection);
    page.greet();
    connection.listen(
        (events) => page.take(events),
        () => page.lost(),
    );
}

document.addEventListener("click", openExplorer);
document.addEventListener("auxclick", openExplorer);

// Opening an address with another token in this tab does not reload the page by itself.
window.addEventListener("hashchange", () => {
    const next = takeToken();
    if (next && next !== token) location.reload();
});
