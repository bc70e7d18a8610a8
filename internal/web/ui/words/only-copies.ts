import { addWords } from "../i18n.ts";
import en from "../locales/en/only-copies.json";

addWords(en);
