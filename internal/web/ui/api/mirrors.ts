// Copies of videos on other instances.

export interface MirrorRules {
  accept: "nobody" | "followings" | "chosen" | "anybody";
  /** Those that are chosen. */
  hosts: string[];
}

export const mirrorRulesUrl = "/api/v1/shoal/federation/mirrors";
