// For Node.js and editors. Browsers receive the file that this one names.
export { de } from "../../../core/src/languages/de.js";
