// For Node.js and editors. Browsers receive the file that this one names.
export { en } from "../../../core/src/languages/en.js";
