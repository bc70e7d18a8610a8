import { addWords } from "../i18n.ts";
import en from "../locales/en/review.json";

addWords(en);
