import { addWords } from "../i18n.ts";
import en from "../locales/en/board.json";
import fr from "../locales/fr/board.json";

addWords(en, fr);
