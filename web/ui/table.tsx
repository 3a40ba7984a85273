import { ArrowDown, ArrowUp, ChevronsUpDown } from 'lucide';
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { locale } from '../i18n.ts';
import { classes } from './classes.ts';
import { Icon } from './icon.tsx';
import { useRowWindow } from './row-window.ts';

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ComponentChildren;
  /** Makes the column sortable by this value. */
  sortBy?: (row: Row) => string | number;
  /** Hides the column unless the table is at least this wide. A phone shows neither kind. */
  from?: 'medium' | 'wide';
  /** Both kinds are aligned to the right. The title of `actions` is only for screen readers. */
  kind?: 'number' | 'actions';
  /** A CSS width. */
  width?: string;
}

interface TableProps<Row> {
  label: string;
  /** The first column names the row. Columns that are `false` are omitted. */
  columns: readonly (Column<Row> | false)[];
  rows: readonly Row[];
  keyOf: (row: Row) => string;
  /** Replaces the table if it has no rows. */
  empty?: ComponentChildren;
  /** Gives all rows this height, so that a long table renders only its visible rows. */
  rowHeightRem?: number;
  /** Makes the rows draggable. */
  onDragStart?: ((row: Row, event: DragEvent) => void) | undefined;
}

interface SortOrder {
  title: string;
  isDescending: boolean;
}

const collator = new Intl.Collator(locale, { numeric: true });

function sortRows<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  order?: SortOrder,
): readonly Row[] {
  const sortBy = columns.find(({ title }) => title === order?.title)?.sortBy;
  if (!sortBy) return rows;
  const direction = order?.isDescending ? -1 : 1;
  return rows
    .map((row) => ({ row, value: sortBy(row) }))
    .sort(
      ({ value: a }, { value: b }) =>
        direction * (typeof a === 'number' ? a - Number(b) : collator.compare(a, String(b))),
    )
    .map(({ row }) => row);
}

const classOf = <Row,>({ from, kind }: Column<Row>) => classes(from && `from-${from}`, kind && 'end');

export function Table<Row>(props: TableProps<Row>) {
  const { label, rows, empty, rowHeightRem } = props;
  const [order, setOrder] = useState<SortOrder>();
  const columns = props.columns.filter((column) => column !== false);
  if (rows.length === 0 && empty) return <>{empty}</>;
  return (
    <div class={classes('table', rowHeightRem !== undefined && 'windowed')}>
      <table aria-label={label} aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <HeaderCell key={column.title} column={column} order={order} onSort={setOrder} />
            ))}
          </tr>
        </thead>
        <TableBody {...props} columns={columns} rows={sortRows(rows, columns, order)} />
      </table>
    </div>
  );
}

function HeaderCell<Row>({
  column,
  order,
  onSort,
}: {
  column: Column<Row>;
  order: SortOrder | undefined;
  onSort: (order: SortOrder) => void;
}) {
  const { title, sortBy, kind, width } = column;
  const direction = order?.title !== title ? undefined : order.isDescending ? 'descending' : 'ascending';
  return (
    <th scope="col" class={classOf(column)} style={{ width }} aria-sort={direction}>
      {sortBy ? (
        <button type="button" onClick={() => onSort({ title, isDescending: direction === 'ascending' })}>
          {title}
          <Icon
            icon={direction ? { ascending: ArrowUp, descending: ArrowDown }[direction] : ChevronsUpDown}
          />
        </button>
      ) : (
        <span class={classes(kind === 'actions' && 'visually-hidden')}>{title}</span>
      )}
    </th>
  );
}

function TableBody<Row>({
  columns,
  rows,
  keyOf,
  rowHeightRem,
  onDragStart,
}: Omit<TableProps<Row>, 'columns'> & { columns: readonly Column<Row>[] }) {
  const body = useRef<HTMLTableSectionElement>(null);
  const { start, end } = useRowWindow(body, rows.length, rowHeightRem);
  const heightOf = (count: number) => ({ height: rowHeightRem && `${count * rowHeightRem}rem` });
  // Preact skips an element that it has already rendered, so scrolling renders only the new rows.
  const rendered = useMemo(() => new Map<number, VNode>(), [columns, rows]);
  for (const index of rendered.keys()) if (index < start || index >= end) rendered.delete(index);
  const renderRow = (row: Row, index: number) => (
    <tr
      key={keyOf(row)}
      aria-rowindex={index + 2}
      style={heightOf(1)}
      draggable={onDragStart && true}
      onDragStart={onDragStart && ((event) => onDragStart(row, event))}
    >
      {columns.map((column, at) =>
        at === 0 ? (
          <th key={column.title} scope="row" class={classOf(column)}>
            {column.cell(row)}
          </th>
        ) : (
          <td key={column.title} class={classOf(column)}>
            {column.cell(row)}
          </td>
        ),
      )}
    </tr>
  );
  const visible = rows.slice(start, end).map((row, offset) => {
    const element = rendered.get(start + offset) ?? renderRow(row, start + offset);
    rendered.set(start + offset, element);
    return element;
  });
  return (
    <tbody ref={body}>
      {start > 0 && <tr inert style={heightOf(start)} />}
      {visible}
      {end < rows.length && <tr inert style={heightOf(rows.length - end)} />}
    </tbody>
  );
}
