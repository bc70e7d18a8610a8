import { addWords } from "../i18n.ts";
import en from "../locales/en/summary.json";

addWords(en);
