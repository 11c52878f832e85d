// Brings the playground into the book. In Markdown, the title of a link names a scene, a lab or a world, as in the
// playground's address:
//
//     [Two miners find a block at the same moment](playground.md#scenes "#scene=fork")
//
// Wherever Markdown is shown without this script, the link leads to the manual. `docs/build` adds the script, and the
// playground as play.html.
{
    const make = (name, properties, ...children) => {
        const element = Object.assign(document.createElement(name), properties);
        element.append(...children);
        return element;
    };

    /** Stops the running playground. Each needs a processor core, so a page runs only one. */
    let stop = () => {};

    /** A button that loads the playground. It is a large file, so it must not load by itself in every chapter. */
    const player = (text, address) => {
        const start = make(
            "button",
            { type: "button", className: "start" },
            make("strong", {}, text),
            make("small", {}, "Runs here, in your browser"),
        );
        const close = make("button", { type: "button", hidden: true }, "Close");
        const large = make("a", { href: address, target: "_blank", rel: "noopener" }, "Open in a tab");
        const figure = make("figure", { className: "player" }, start, make("figcaption", {}, close, large));
        start.addEventListener("click", () => {
            stop();
            const frame = make("iframe", { src: address, title: text, allow: "fullscreen" });
            start.replaceWith(frame);
            close.hidden = false;
            figure.classList.add("open");
            figure.scrollIntoView({ block: "nearest", behavior: "smooth" });
            frame.focus({ preventScroll: true });
            stop = () => {
                frame.replaceWith(start);
                close.hidden = true;
                figure.classList.remove("open");
                stop = () => {};
            };
        });
        close.addEventListener("click", () => {
            stop();
            start.focus();
        });
        return figure;
    };

    for (const link of document.querySelectorAll("main a[title^='#']")) {
        // The manual is beside the playground, wherever the site is.
        const address = new URL(`play.html${link.title}`, link.href).href;
        const paragraph = link.parentElement;
        if (paragraph.matches("p") && paragraph.textContent === link.textContent) {
            paragraph.replaceWith(player(link.textContent, address));
        } else {
            link.href = address;
            link.removeAttribute("title");
        }
    }
}
