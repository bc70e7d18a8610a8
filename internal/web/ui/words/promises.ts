import { addWords } from "../i18n.ts";
import en from "../locales/en/promises.json";

addWords(en);
