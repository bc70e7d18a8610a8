import { addWords } from "../i18n.ts";
import en from "../locales/en/losses.json";

addWords(en);
