import { addWords } from "../i18n.ts";
import en from "../locales/en/importreview.json";

addWords(en);
