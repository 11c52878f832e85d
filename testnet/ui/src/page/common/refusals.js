// Why a node refuses a block or a payment, in the reader's language. The nodes answer in English, with the code of the
// rule.

import { say } from "./words.js";

const RULE = /\b[A-Z]{2,3}-\d\d\b/;

/** @param {string} rule */
function known(rule) {
    switch (rule) {
        case "HDR-01":
            return say("break.fewZeros");
        case "HDR-04":
            return say("break.noParent");
        case "BLK-06":
            return say("break.greedy");
        case "IN-01":
            return say("signature.spent");
        case "IN-03":
            return say("signature.poor");
        case "IN-06":
            return say("signature.unfit");
        default:
            return null;
    }
}

/**
 * The reason with its rule, such as "its hash has too few zeros (rule HDR-01)".
 * @param {string | null} reason What the node answered.
 */
export function whyRefused(reason) {
    const rule = RULE.exec(reason ?? "")?.[0];
    const why = rule && known(rule);
    return why ? say("break.rule", { why, rule }) : (reason ?? "");
}
