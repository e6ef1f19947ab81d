import { evaluator } from "./evaluate.js";

export const transform = evaluator({ Intl });
