// The labs: a question, a theory, and an experiment that measures a little more with each answer. They have a worker of
// their own, so the network does not change.

import { byId, html, setAttribute, setText } from "../../../../ui/src/page/common/dom.js";
import { Diagram } from "./plot.js";
import { Thread } from "./thread.js";
import { figure, refusal, say } from "../../../../ui/src/page/common/words.js";

/**
 * The texts of each lab: its name and question, what one sees in the diagram, the slider, and the axes. @type
 * {Record<string, Record<string, import("../../../../ui/src/page/common/words.js").Key>>}
 */
const LABS = {
    "double-spend": {
        name: "lab.double-spend",
        question: "lab.double-spend-question",
        lesson: "lab.double-spend-lesson",
        setting: "lab.double-spend-setting",
        x: "lab.confirmations",
        y: "lab.undone",
    },
    selfish: {
        name: "lab.selfish",
        question: "lab.selfish-question",
        lesson: "lab.selfish-lesson",
        setting: "lab.selfish-setting",
        x: "lab.of-hash-rate",
        y: "lab.of-blocks",
    },
    latency: {
        name: "lab.latency",
        question: "lab.latency-question",
        lesson: "lab.latency-lesson",
        setting: "lab.latency-setting",
        x: "lab.delay",
        y: "lab.lost",
    },
    partition: {
        name: "lab.partition",
        question: "lab.partition-question",
        lesson: "lab.partition-lesson",
        setting: "lab.partition-setting",
        x: "lab.length",
        y: "lab.blocks",
    },
};

/**
 * The lines and dots that have an ordinary word as their name. The others are formulas. @type {Record<string,
 * import("../../../../ui/src/page/common/words.js").Key>}
 */
const SERIES = { theory: "lab.theory", measured: "lab.measured", honest: "lab.honest" };

export class Labs {
    /** @param {{ code: string, module: string }} parts */
    constructor(parts) {
        this.parts = parts;
        this.thread = null;
        /** Counts the experiments, so that an answer for an earlier one is not drawn. */
        this.run = 0;
        this.diagram = new Diagram();
        byId("lab-plot").append(this.diagram.root);
        this.slider = /** @type {HTMLInputElement} */ (byId("lab-value"));
        this.slider.addEventListener("input", () => this.measure({ [this.setting.name]: Number(this.slider.value) }));
        this.links = Object.entries(LABS).map(([name, lab]) => html("a", { href: `#lab=${name}` }, say(lab.name)));
        byId("lab-names").replaceChildren(...this.links);
    }

    /**
     * Opens a lab; null closes them all.
     * @param {string | null} name
     */
    show(name) {
        const lab = LABS[name];
        this.run += 1;
        if (!lab) {
            // The worker's memory is free for the network again.
            this.thread?.end();
            this.thread = null;
            return;
        }
        this.name = name;
        this.links.forEach((link) => setAttribute(link, "aria-current", link.hash === `#lab=${name}` ? "page" : null));
        setText(byId("lab-question"), say(lab.question));
        setText(byId("lab-lesson"), say(lab.lesson));
        this.thread ??= new Thread(this.parts, ({ trouble }) => this.fail(trouble));
        this.setting = null;
        this.measure({});
    }

    /** Measures until the user changes something. */
    async measure(settings) {
        this.run += 1;
        const { run, name, thread } = this;
        for (let [part, parts] = [0, 1]; part < parts; part += 1) {
            const answer = await thread.ask({ lab: { name, settings, part } });
            if (run !== this.run) return;
            if (answer.error) {
                setText(byId("lab-state"), refusal(answer));
                return;
            }
            parts = answer.parts;
            this.draw(answer);
            // There are no frames while the page is hidden, so the lab pauses.
            await new Promise((resolve) => requestAnimationFrame(resolve));
        }
    }

    draw({ part, plot, setting }) {
        if (this.setting?.name !== setting.name) {
            for (const [name, value] of [
                ["min", setting.least],
                ["max", setting.most],
                ["step", setting.step],
            ])
                setAttribute(this.slider, name, value);
            this.slider.value = String(setting.value);
            setText(byId("lab-label"), say(LABS[this.name].setting));
        }
        this.setting = setting;
        const shown = setting.most <= 1 ? `${Math.round(100 * setting.value)} %` : figure(setting.value);
        setText(byId("lab-shown"), shown);
        setAttribute(this.slider, "aria-valuetext", shown);
        setText(byId("lab-state"), part === 0 ? say("lab.begins") : say("lab.state", { n: part }));
        this.diagram.draw(inWords(plot, LABS[this.name]));
    }

    fail(trouble) {
        if (!trouble) return;
        this.thread = null;
        setText(byId("lab-state"), say("lab.failed", { reason: trouble.text }));
    }
}

/** The same diagram in the reader's language. */
function inWords({ x, y, series }, lab) {
    const named = series.map((one) => (one.name in SERIES ? { ...one, name: say(SERIES[one.name]) } : one));
    return { title: say(lab.question), x: { ...x, label: say(lab.x) }, y: { ...y, label: say(lab.y) }, series: named };
}
