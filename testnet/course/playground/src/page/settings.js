// The form for a new network.

import { readNumber } from "../../../../ui/src/page/common/numbers.js";
import { reply } from "../../../../ui/src/page/details/controls.js";
import { byId, html } from "../../../../ui/src/page/common/dom.js";
import { PRESETS, sharesOf, someSeed } from "./presets.js";
import { refusal, say } from "../../../../ui/src/page/common/words.js";

/** The numbers in these fields can be in the thousands. */
const LARGE_FIELDS = ["spacing", "delay", "seed"];

export class SettingsForm {
    /** @param {import("./simulation.js").Simulation} simulation */
    constructor(simulation) {
        this.simulation = simulation;
        this.dialog = /** @type {HTMLDialogElement} */ (byId("world"));
        this.form = /** @type {HTMLFormElement} */ (byId("world-form"));
        byId("do-world").addEventListener("click", () => this.show());
        byId("world-close").addEventListener("click", () => this.dialog.close());
        this.form.addEventListener("change", () => this.adapt());
        this.form.addEventListener("submit", (event) => {
            event.preventDefault();
            this.submit();
        });
        const buttons = PRESETS.map(([name, values]) => {
            const button = html("button", { type: "button" }, say(name));
            button.addEventListener("click", () => this.fill(values));
            return button;
        });
        byId("presets").replaceChildren(...buttons);
    }

    show() {
        const {
            nodes,
            spacing_seconds: spacing,
            delay,
            payments_a_minute: payments,
            shares = [],
        } = this.simulation.settings;
        const place =
            delay === "regions" ? { place: "regions" } : { place: "constant", delay: delay?.constant?.ms ?? 100 };
        this.fill({
            nodes,
            spacing,
            ...place,
            payments,
            rates: shares.length > 0 ? "own" : "equal",
            shares: shares.join(", "),
            seed: someSeed(),
        });
        reply(byId("world-answer"), "", "");
        this.dialog.showModal();
    }

    fill(values) {
        for (const [name, value] of Object.entries(values)) {
            if (value !== undefined)
                /** @type {HTMLInputElement} */ (this.form.elements.namedItem(name)).value = String(value);
        }
        this.adapt();
    }

    /** Hides what the other settings make useless. */
    adapt() {
        const data = new FormData(this.form);
        byId("delay-label").hidden = data.get("place") !== "constant";
        byId("shares-label").hidden = data.get("rates") !== "own";
    }

    async submit() {
        const data = new FormData(this.form);
        // A field for numbers takes 1.000 for one in every language.
        const problem = LARGE_FIELDS.map((name) => readNumber(String(data.get(name))).problem).find(Boolean);
        if (problem) {
            reply(byId("world-answer"), problem, "bad");
            return;
        }

        const number = (name) => Number(data.get(name));
        const answer = await this.simulation.world({
            nodes: number("nodes"),
            spacing_seconds: number("spacing"),
            delay: data.get("place") === "regions" ? "regions" : { constant: { ms: number("delay") } },
            payments_a_minute: number("payments"),
            shares: sharesOf(String(data.get("rates")), number("nodes"), String(data.get("shares"))),
            seed: number("seed"),
        });
        if (!answer.ok) {
            reply(byId("world-answer"), refusal(answer), "bad");
            return;
        }
        this.dialog.close();
        this.simulation.ask({ pace: { paused: false } });
    }
}
