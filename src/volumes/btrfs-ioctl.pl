# Makes the BTRFS ioctls and system calls that Node.js cannot make. See btrfs-ioctl.ts.
#
# A request is one line: an operation, a directory in hex, and arguments, separated by spaces.
# A response is one line of JSON: an array, or {"errno", "message"}.
# The structures are those of linux/btrfs.h and linux/btrfs_tree.h.
use strict;

my ($SYNC, $TREE_SEARCH_V2, $INO_LOOKUP) = (0x9408, 0xc0709411, 0xd0009412);
my ($START_SYNC, $WAIT_SYNC, $FS_INFO) = (0x80089418, 0x40089416, 0x8400941f);
my ($SUBVOL_CREATE, $SNAP_DESTROY) = (0x5000940e, 0x5000940f);
my ($SNAP_CREATE_V2, $SUBVOL_RDONLY) = (0x50009417, 2);
my $RENAME_EXCHANGE = 2;
my ($GETFLAGS, $NOCOW) = (0x80086601, 0x00800000);
my ($ROOT_TREE, $TOP_LEVEL, $ROOT_INODE, $ROOT_ITEM, $ROOT_BACKREF, $ROOT_REF) = (1, 5, 256, 132, 144, 156);

sub quoted { '"' . ($_[0] =~ s/(["\\\x00-\x1f])/sprintf '\\u%04x', ord $1/ger) . '"' }

sub fail { die { errno => $! + 0, message => "$!" } }

# Returns the ID of a subvolume, and the path of a directory in it. ID 0 is the handle's subvolume.
sub look_up {
  my ($handle, $id, $inode) = @_;
  my $args = pack 'Q Q x4080', $id, $inode;
  ioctl $handle, $INO_LOOKUP, $args or fail;
  return unpack 'Q Z*', $args;
}

# Returns the offset, type and data of a subvolume's items in the root tree, from the given key up
# to its last ROOT_REF, as far as they fit into $bytes.
sub search {
  my ($handle, $id, $type, $offset, $bytes) = @_;
  my $args = pack "Q7 L3 x36 Q x$bytes", $ROOT_TREE, $id, $id, $offset, ~0, 0, ~0, $type, $ROOT_REF, $bytes, $bytes;
  ioctl $handle, $TREE_SEARCH_V2, $args or fail;
  my $count = unpack 'x64 L', $args;
  return unpack "x112 (x16 Q L L/a)$count", $args;
}

# Calls $visit with the ID, directory inode and name of each child whose name has the prefix.
sub each_child {
  my ($handle, $prefix, $visit) = @_;
  my ($parent) = look_up $handle, 0, $ROOT_INODE;
  my $next = 0;
  while (my @items = search $handle, $parent, $ROOT_REF, $next, 32768) {
    for (my $at = 2; $at < @items; $at += 3) {
      $visit->($items[$at - 2], unpack 'Q< x10 a*', $items[$at]) if substr($items[$at], 18, length $prefix) eq $prefix;
    }
    $next = $items[-3] + 1;
  }
}

sub uuid { $_[0] =~ /[^\0]/ ? '"' . join('-', unpack 'H8 H4 H4 H4 H12', $_[0]) . '"' : 'null' }

# Returns the metadata of a subvolume, or nothing if it has been deleted.
sub describe {
  my ($handle, $id) = @_;
  # This has room for the ROOT_ITEM, the ROOT_BACKREF and at least one ROOT_REF.
  my @items = search $handle, $id, $ROOT_ITEM, 0, 2048;
  # A deleted subvolume loses its ROOT_BACKREF at once, and its ROOT_ITEM much later.
  return if $id != $TOP_LEVEL && ($items[4] // 0) != $ROOT_BACKREF;
  my ($generation, $flags, $uuid, $parent, $received, $changed, $created) =
    unpack '@160 Q< @208 Q< @247 a16 a16 a16 Q< Q<', $items[2];
  return sprintf '{"id":%u,"uuid":%s,"parentUuid":%s,"receivedUuid":%s,"generation":%u,'
    . '"createdAtGeneration":%u,"changedAtGeneration":%u,"readonly":%s,"hasNested":%s}',
    $id, uuid($uuid), uuid($parent), uuid($received), $generation, $created, $changed,
    map { $_ ? 'true' : 'false' } $flags & 1, $items[-2] == $ROOT_REF;
}

# With the dot, only a directory can be opened. A named pipe would block.
sub open_directory {
  open my $handle, '<', pack('H*', $_[0]) . '/.' or fail;
  return $handle;
}

my %operations = (
  show => sub { describe $_[0], (look_up $_[0], 0, $ROOT_INODE)[0] },
  describe => sub {
    my ($handle, @ids) = @_;
    return map { describe $handle, $_ } @ids;
  },
  entries => sub {
    my ($handle, $prefix) = @_;
    my ($inode, @found) = (stat $handle)[1];
    each_child $handle, pack('H*', $prefix), sub { push @found, "[$_[0]," . quoted($_[2]) . ']' if $_[1] == $inode };
    return @found;
  },
  nested => sub {
    my ($handle, @found) = @_;
    each_child $handle, '', sub { push @found, quoted((look_up $handle, 0, $_[1])[1] . $_[2]) };
    return @found;
  },
  changed => sub {
    my ($handle, $generation) = @_;
    my $args = pack 'Q7 L3 x36 Q x65536', 0, 0, ~0, 0, ~0, $generation + 1, ~0, 0, 255, 1, 65536;
    ioctl $handle, $TREE_SEARCH_V2, $args or fail;
    return unpack('x64 L', $args) ? 'true' : 'false';
  },
  nocow => sub {
    my $flags = pack 'x8';
    ioctl $_[0], $GETFLAGS, $flags or fail;
    return unpack('L', $flags) & $NOCOW ? 'true' : 'false';
  },
  snapshot => sub {
    my ($handle, $name, $source, $readonly) = @_;
    my $from = open_directory $source;
    my $args = pack 'q x8 Q x32 Z4040', fileno $from, $readonly ? $SUBVOL_RDONLY : 0, pack 'H*', $name;
    ioctl $handle, $SNAP_CREATE_V2, $args or fail;
    return;
  },
  # Requests a snapshot whose name is too long, so that nothing is created.
  flush => sub {
    my $args = pack 'q x8 Q x32 Z4040', fileno $_[0], $SUBVOL_RDONLY, 'x' x 256;
    ioctl $_[0], $SNAP_CREATE_V2, $args or $!{ENAMETOOLONG} or fail;
    return;
  },
  create => sub { ioctl $_[0], $SUBVOL_CREATE, my $args = pack 'x8 Z4088', pack 'H*', $_[1] or fail; return },
  delete => sub { ioctl $_[0], $SNAP_DESTROY, my $args = pack 'x8 Z4088', pack 'H*', $_[1] or fail; return },
  commit => sub {
    my $transaction = pack 'x8';
    ioctl $_[0], $START_SYNC, $transaction and ioctl $_[0], $WAIT_SYNC, $transaction or fail;
    return;
  },
  exchange => sub {
    my ($handle, $renameat2, @paths) = @_;
    my ($first, $second) = map { pack 'H*', $_ } @paths;
    syscall($renameat2 + 0, fileno $handle, $first, fileno $handle, $second, $RENAME_EXCHANGE) == 0 or fail;
    return;
  },
  sync => sub { ioctl $_[0], $SYNC, 0 or fail; return },
  filesystem => sub {
    my $args = pack 'x1024';
    ioctl $_[0], $FS_INFO, $args or fail;
    return uuid unpack 'x16 a16', $args;
  },
  # The kernel acquires write access before it finds that the name is missing.
  probe => sub {
    rmdir '/proc/self/fd/' . fileno($_[0]) . '/.covey-missing' or $!{ENOENT} or fail;
    ioctl $_[0], $WAIT_SYNC, 0 or fail;
    return;
  },
);

$| = 1;
while (my $line = <STDIN>) {
  my ($operation, $directory, @arguments) = split ' ', $line;
  my $response = eval { '[' . join(',', $operations{$operation}->(open_directory($directory), @arguments)) . ']' };
  my $error = ref $@ ? $@ : { errno => 0, message => $@ };
  print $response // qq({"errno":$error->{errno},"message":) . quoted($error->{message}) . '}', "\n";
}
