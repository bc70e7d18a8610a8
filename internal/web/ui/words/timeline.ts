import { addWords } from "../i18n.ts";
import en from "../locales/en/timeline.json";

addWords(en);
