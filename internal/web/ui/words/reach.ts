import { addWords } from "../i18n.ts";
import en from "../locales/en/reach.json";

addWords(en);
