// Loads the page again as soon as the stopped node answers.

const INTERVAL_MS = 1000;
const TOO_MANY_REQUESTS = 429;

async function reloadWhenBack() {
    const response = document.hidden ? null : await fetch(location.href, { method: "HEAD" }).catch(() => null);

    if (response && response.status < 500 && response.status !== TOO_MANY_REQUESTS) location.reload();
    else setTimeout(reloadWhenBack, INTERVAL_MS);
}

setTimeout(reloadWhenBack, INTERVAL_MS);
