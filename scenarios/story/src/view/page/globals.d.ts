// What the typed scripts use of the others. All scripts of the page share one scope.

interface Data {
  lanes: string[];
  names: string[];
  focus: number;
  compared: object | null;
  seq: Float64Array;
  lane: Int32Array;
  sort: Int32Array;
  cause: Int32Array;
  messages: { sent: Int32Array; lost: Uint8Array };
}

declare const head: {
  compared?: object;
  story?: { seq: number }[];
  servers: { names: Record<string, string>; leads: string[]; messages: [number, string][] } | null;
};
declare const view: { data: Data; down: boolean; hiddenFamilies: Set<number> };
declare const axis: { places: Float64Array };
declare const diagram: {
  width: number;
  gutter: number;
  top: number;
  isDense: boolean;
  lanes: ({ y: number } | undefined)[];
  labels: { x: number; y: number; half: number; leads: boolean; text: string }[];
};
declare const colours: Record<"page" | "ink" | "fail" | "sans" | "mono", string> & { families: string[] };
declare const FAMILIES: { id: string; name: string; types: string[]; colour?: number; off?: boolean }[];
declare const FAMILY: Record<string, number>;
declare const GUTTER: number;

declare function byId(id: string): HTMLElement;
declare function element(name: string, className: string, text: string | null, ...children: Node[]): HTMLElement;
declare function rowOf(data: Data, number: string): number;
declare function rowOfStep(number: string): number;
declare function kindIs(data: Data, row: number, ...names: string[]): boolean;
declare function select(row: number): void;
declare function eachMessage(visit: (index: number) => void): void;
declare function lineOf(index: number): number[];
declare function xOf(place: number): number;
declare function drawViolation(pen: CanvasRenderingContext2D, x: number, y: number): void;
declare function fitted(pen: CanvasRenderingContext2D, text: string, width: number): string;
