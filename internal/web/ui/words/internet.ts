import { addWords } from "../i18n.ts";
import en from "../locales/en/internet.json";

addWords(en);
