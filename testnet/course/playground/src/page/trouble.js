// Reports a failure of the network, and offers ways to go on.

import { byId, duration, setText } from "../../../../ui/src/page/common/dom.js";
import { say } from "../../../../ui/src/page/common/words.js";

export class Trouble {
    /**
     * @param {import("./simulation.js").Simulation} simulation
     * @param {() => void} begin Starts a new network.
     */
    constructor(simulation, begin) {
        this.simulation = simulation;
        this.isOver = false;
        this.box = byId("trouble");
        byId("trouble-back").addEventListener("click", () => this.recover());
        byId("trouble-new").addEventListener("click", () => {
            this.box.hidden = true;
            if (this.isOver) simulation.launch();
            begin();
        });
        simulation.onTrouble = (trouble) => this.tell(trouble);
    }

    /** @param {{ text: string, at_ms?: number, is_over: boolean }} trouble */
    tell({ text, at_ms: at, is_over: isOver }) {
        this.isOver = isOver;
        const now = duration(this.simulation.batch.now_ms);
        const what = isOver ? say("trouble.stopped") : say("trouble.crashed", { at: duration(at), now });
        this.say(
            what,
            isOver
                ? say("trouble.reason", { reason: text })
                : `${say("trouble.again")} ${say("trouble.reason", { reason: text })}`,
        );
        setText(byId("trouble-back"), isOver ? say("trouble.restart") : say("trouble.go-on"));
    }

    /** Something that is not the network's fault. */
    say(text, hint = "") {
        setText(byId("trouble-text"), text);
        setText(byId("trouble-hint"), hint);
        setText(byId("trouble-back"), say("page.close"));
        this.box.hidden = false;
    }

    /** Brings back a network whose worker has ended. */
    async recover() {
        this.box.hidden = true;
        if (!this.isOver) return;
        this.isOver = false;
        const { batch, story } = this.simulation;
        this.simulation.launch();
        await this.simulation.open(story.link);
        await this.simulation.ask({ jump: batch.now_ms });
    }
}
