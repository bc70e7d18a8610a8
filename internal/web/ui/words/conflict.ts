import { addWords } from "../i18n.ts";
import en from "../locales/en/conflict.json";

addWords(en);
