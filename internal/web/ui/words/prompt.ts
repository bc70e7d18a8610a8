import { addWords } from "../i18n.ts";
import en from "../locales/en/prompt.json";

addWords(en);
