// Types for the check of the modules in static. Responses have the fields of connector/api that the console uses.

/** An integer. It is a string of digits if a number would round it. */
type Int = number | string;
type Child = Node | string | number | false | null | undefined | Child[];
type Tone = "good" | "warn" | "bad" | "plain";
type Params = Record<string, Int | string[] | undefined>;

interface Session {
  time: string;
  secured: boolean;
  user?: string;
  monitor: boolean;
  readable: string[];
}

/** Without the right monitor, it has only the session and the readable tables. */
interface Overview extends Session {
  cluster: string;
  healthy: boolean;
  severity: string;
  headline: string;
  problems?: Problem[];
  version: string;
  nodes: ClusterNode[];
  tables: Table[] | null;
  connectors: Connector[] | null;
  exports?: Export[];
  backups?: BackupSchedule[];
  under_replicated_tablets: number;
  leaderless_tablets: number;
  can_lose?: { text: string; limited_by?: string };
  healing: { changing_tablets: number; waits?: string[] };
  node: string;
  admin: boolean;
}

interface BackupSchedule {
  to: string;
  every_seconds: number;
  state: string;
  last?: string;
  none?: boolean;
  overdue_seconds?: number;
  age_seconds: number;
}

interface Trace {
  connector: string;
  table: string;
  outcome: string;
  reason?: string;
  rows?: { key: string; outcome: string; by?: string; columns?: string[]; reason?: string }[];
  more_rows?: number;
  key?: string;
  value?: string;
}

interface Job {
  id: string;
  kind: string;
  subject: string;
  node?: string;
  state: string;
  seconds?: number;
  step?: string;
  bytes?: number;
  reason?: string;
  cancellation?: string;
  progress?: JobProgress;
}

interface JobProgress {
  done: number;
  total?: number;
  unit: string;
  remaining_seconds?: number;
}

interface Problem {
  cause: string;
  kafka?: string;
  severity: string;
  text: string;
  remedy?: string;
  runbook?: string;
  effects?: string[];
  code?: string;
  subject?: { kind: string; name: string };
}

interface ClusterNode {
  id: string;
  state: string;
  reason?: string;
  http: string;
  version?: string;
  rack?: string;
  memory?: string;
  disk?: string;
  disk_fault?: string;
  reads?: string;
  memory_used_bytes: number;
  memory_limit_bytes: number;
  leaders: number;
  draining?: boolean;
  withdrawn?: { code: string; reason: string; quarantined: boolean };
  successor?: string;
  catalog?: string;
  placed_replicas: number;
  joining?: number;
  leaving?: number;
  to_move?: number;
  bytes: number;
  disk_free_bytes: number;
  disk_total_bytes: number;
}

/** The sizes of a table or tablet. bytes is on one replica's disk, and includes pending_bytes. */
interface Sizes {
  bytes: number;
  cold_bytes?: number;
  pending_bytes?: number;
}

interface Cold {
  after?: string;
  to?: string;
  none?: boolean;
}

interface Table extends Sizes {
  name: string;
  rows: Int;
  cold?: Cold;
  tablets: number;
  size_unknown?: boolean;
  unreplicated?: boolean;
  complete_through?: string;
  held_by?: { cause: string; text: string; remedy: string };
}
interface Column {
  name: string;
  type: string;
  nullable: boolean;
  merge?: string;
  by?: string;
  round?: string;
  from?: string;
  set?: string;
  fields?: Column[];
}

interface TableDetail {
  name: string;
  schema: { columns: Column[]; primary_key: string[] };
  replicas: number;
  hash: string[] | null;
  buckets: number;
  more_hashes?: { hash: string[]; buckets: number }[];
  range_column?: string;
  version_column?: string;
  retain?: string;
  cold?: Cold;
  expire?: { text: string };
  history: string;
}

interface Export {
  table: string;
  to: string;
  every_seconds: number;
  state: string;
  reason?: string;
  lag_seconds: number;
  last?: { rows: Int; folders?: { lacking_changes: number } };
  complete_through?: string;
}

interface TabletSummary extends Sizes {
  id: string;
  range: string;
  bucket: number;
  state: string;
  leader?: string;
  rows: Int;
}
interface Tablet extends Sizes {
  id: string;
  table: string;
  range: string;
  bucket: number;
  leader: string;
  asleep?: boolean;
  rows: Int;
  replicas: Replica[];
}

interface Replica {
  node: string;
  state: string;
  reason?: string;
  leader?: boolean;
  applied_index: Int;
  durable_index: Int;
  committed_index: Int;
  hash: string;
  bytes: number;
  cold_bytes?: number;
  disk_rowsets: number;
  height: number;
  dead_rows: Int;
  dead_bytes: number;
  merges_behind?: string;
}

interface Files {
  disk_rowsets: number;
  bytes: number;
  cold_bytes?: number;
}
interface TabletWork {
  done: boolean;
  before: Files;
  after: Files;
}
interface Lag {
  lag_records: Int;
  lag_seconds: number;
  lag_unknown?: boolean;
}
interface Connector extends Lag {
  name: string;
  table: string;
  kafka?: string;
  state: string;
  reason?: string;
  decision: number;
  partitions?: Partition[];
  problems?: Problem[];
}

interface Partition extends Lag {
  topic: string;
  partition: number;
  node: string;
  state: string;
  held?: boolean;
  code?: string;
  reason?: string;
  position: Int;
  watermark: Int;
  checkpoint: Int;
  end: Int;
}

interface SeekPlan {
  state: string;
  version: number;
  moves: { topic: string; partition: number; from: Int; to: Int }[] | null;
  reread: Int;
  skipped: Int;
  warnings?: string[];
  applied: boolean;
}

interface Replay {
  letters: number;
  replayed: number;
  refused?: { letters: number; reason: string }[];
  done?: boolean;
  error?: string;
}
interface ClusterEvents {
  events: { time: string; kind: string; text: string; who?: string }[];
  missing?: string[];
}
interface Samples {
  step_seconds: number;
  samples: Sample[];
}

interface Sample {
  time: number;
  nodes: Record<string, { disk_free_bytes: number; sync_seconds?: number; gets?: RequestSample; puts?: RequestSample }>;
  connectors?: Record<string, ConnectorSample>;
}

interface RequestSample {
  requests?: number;
  failed?: number;
  rejected?: number;
  latency?: number[];
}

interface ConnectorSample {
  produced: number;
  consumed: number;
  dead_letters: number;
  lag_records: Int;
  lag_unknown?: boolean;
  freshness_seconds?: number;
  sampled_partitions: number;
  partitions: number;
}

/** A row of a table. Each value is JSON text, so that no number is rounded. */
type Row = Map<string, string>;

interface ChartSpec {
  title: string;
  times: number[];
  /** At the cursor, texts are shown in place of the rounded values. */
  series: { label?: string; values: (number | null)[]; texts?: (string | null)[]; color?: string }[];
  format: (value: number) => string;
  approximate?: boolean[];
  /** The top of the axis is at least this. */
  least?: number;
  small?: boolean;
  /** The series are named below the chart, where many fit. Approximate values are then those of incomplete buckets. */
  legend?: boolean;
  /** The seconds that a bar spans. */
  bars?: number;
  /** The last value is not the current one, so the caption omits it. */
  past?: boolean;
  /** Called when the user has dragged over a span of time, in seconds since 1970. */
  zoom?: (from: number, to: number) => void;
}

interface ManualSection {
  title: string;
  body: ManualElement[];
}

/** An HTML element or, without a tag, a piece of text. */
interface ManualElement {
  tag?: string;
  text?: string;
  href?: string;
  start?: string;
  children?: ManualElement[];
}

interface ManualSpec {
  /** A page and its anchor, as in the runbook of a problem. */
  reference: string;
  show: (section: ManualSection, reference: string) => Child;
  /** Shown if the node cannot provide the section. */
  fallback: Child;
}

/** A span of time in seconds since 1970, which includes from and excludes to. An open end is infinite. */
interface Period {
  from: number;
  to: number;
}

/** What a screen is drawn from. */
interface Context {
  overview: Overview;
  history: Samples;
  /** The node has stopped responding, so overview is old. */
  stale: boolean;
  /** The part of the path that names the screen's subject. */
  name: string;
  query: URLSearchParams;
  /** Aborted when the user leaves the screen. */
  signal: AbortSignal;
  /** Returns the last result for the key on this screen, until version changes. */
  memo<T>(key: string, version: unknown, load: () => Promise<T>): Promise<T>;
}

interface View {
  title: string;
  heading?: Child;
  trail?: [string, string][];
  actions?: Child;
  /** The command line that shows the same. */
  command: string;
  body: Child;
}
