// The control room's page in an output of a notebook. The browser may not reach the network, so everything goes to
// Python and back through the notebook's own connection. `widget.py` is the other side.

/** The page needs this space, in pixels, to show everything. It is made smaller to fit below a cell. */
const WIDTH = 1000;
const HEIGHT = 570;

/** After this many messages with events, Python learns that they have arrived. */
const STEP = 20;

/** The page comes compressed, because servers of notebooks limit the data in a second. */
const unpack = (/** @type {BlobPart} */ bytes) =>
    new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).text();

/** Whether the text around the element is light. */
function isDark(/** @type {Element} */ element) {
    const [red, green, blue] = getComputedStyle(element)
        .color.match(/[\d.]+/g)
        .map(Number);
    return red + green + blue > 3 * 128;
}

/** Shows the page in an element, until the returned function is called. */
function open(model, element) {
    // A model can have several pages, and each hears all messages.
    const view = Math.random().toString(36).slice(2);
    const frame = document.createElement("iframe");
    // The page can do nothing to the notebook.
    frame.sandbox.add("allow-scripts", "allow-forms");
    frame.title = "The network, live";
    frame.style.cssText = `width:${WIDTH}px;height:${HEIGHT}px;border:0;transform-origin:0 0`;
    const box = document.createElement("div");
    box.style.cssText = `overflow:hidden;aspect-ratio:${WIDTH}/${HEIGHT};border-radius:6px`;
    box.append(frame);
    const fit = new ResizeObserver(() => {
        frame.style.transform = `scale(${box.clientWidth / WIDTH})`;
    });
    fit.observe(box);

    const toPython = (message) => model.send({ ...message, view });
    const fromPython = async (message, buffers) => {
        if (message.view !== view) return;
        if (message.page) {
            frame.srcdoc = (await unpack(buffers[0])).replace(
                "<html",
                `<html data-theme="${isDark(element) ? "dark" : "light"}"`,
            );
            element.replaceChildren(box);
            return;
        }
        frame.contentWindow?.postMessage(message, "*");
        if (message.number % STEP === 0) toPython({ seen: message.number });
    };
    const fromPage = ({ source, data }) => {
        if (source && source === frame.contentWindow) toPython(data);
    };
    model.on("msg:custom", fromPython);
    window.addEventListener("message", fromPage);
    toPython({ open: true });
    return () => {
        model.off("msg:custom", fromPython);
        window.removeEventListener("message", fromPage);
        fit.disconnect();
        toPython({ closed: true });
    };
}

/**
 * JupyterLab does not save widgets, and shows an error in their place when it opens the notebook again. So there,
 * Python replaces the widget with a picture in HTML, and the page covers this picture while the network runs.
 */
const isJupyterLab = (model) => Boolean(model.widget_manager?.context?.sessionContext);

function initialize({ model }) {
    if (!isJupyterLab(model)) return undefined;
    /** @type {Map<Element, () => void>} */
    const pages = new Map();
    const look = () => {
        for (const element of document.querySelectorAll(`[data-stage="${model.get("name")}"]`))
            if (!pages.has(element)) pages.set(element, open(model, element));
        for (const [element, close] of pages) {
            if (element.isConnected) continue;
            close();
            pages.delete(element);
        }
    };
    const observer = new MutationObserver(look);
    observer.observe(document.body, { childList: true, subtree: true });
    look();
    return () => {
        observer.disconnect();
        for (const close of pages.values()) close();
    };
}

function render({ model, el }) {
    // Until Python answers, which may be after the cells that run, and for as long as no kernel runs.
    el.append(...new DOMParser().parseFromString(model.get("picture"), "text/html").body.childNodes);
    if (!isJupyterLab(model)) return open(model, el);
    model.send({ replace: true });
    return undefined;
}

export default { initialize, render };
