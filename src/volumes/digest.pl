# Prints the digest of a read-only snapshot. See digest.ts.
#
#   perl digest.pl DIRECTORY PREFIX LLISTXATTR LGETXATTR FADVISE64
#
# The last three arguments are the numbers of system calls. The output is lines with the bytes read so far, and
# then one line of JSON. MD5 is enough for accidental damage, and is the fastest digest that Perl has.
# The peer's image has the module because git depends on it.
use strict;
use Digest::MD5 qw(md5 md5_hex);
use Fcntl qw(:mode O_NOFOLLOW O_RDONLY);

my ($root, $prefix) = @ARGV;
my ($LIST_ATTRIBUTES, $GET_ATTRIBUTE, $ADVISE) = map { $_ + 0 } @ARGV[2 .. 4];
my ($SEEK_DATA, $DONT_NEED, $EMPTY_SUBVOLUME_INODE, $SUBVOLUME_INODE) = (3, 4, 2, 256);
my ($BLOCK_BYTES, $MAX_CACHED_BYTES, $MAX_PATH_BYTES, $REPORT_SECONDS) = (256 * 1024, 16 * 1024 * 1024, 200, 2);
my $DEFAULT_ACL = 'system.posix_acl_default';

my ($files, $allocated, $read, $reported_at, %buckets) = (0, 0, 0, time);
my $buffer = "\0" x 65536;
my $skips_acls = 0;

sub printable { unpack 'H*', length $_[0] > $MAX_PATH_BYTES ? '...' . substr $_[0], -$MAX_PATH_BYTES : $_[0] }

# Only these errors show damage. Any other one means that the snapshot cannot be compared.
sub fail {
  die "Cannot read $_[0]: $!\n" if !$!{EIO} && !$!{EUCLEAN};
  print '{"unreadable":"', printable($_[0]), qq(","files":$files,"bytes":$allocated,"buckets":{}}\n);
  exit;
}

sub report {
  return if abs(time - $reported_at) < $REPORT_SECONDS;
  $reported_at = time;
  print "$read\n";
}

sub attribute_names {
  my ($path) = @_;
  my $length = syscall $LIST_ATTRIBUTES, $path, $buffer, length $buffer;
  fail $path if $length < 0;
  return split /\0/, substr $buffer, 0, $length;
}

# Security labels and BTRFS properties are omitted, because each node sets its own.
sub attributes {
  my ($path) = @_;
  my @names = grep { /^(user[.]|trusted[.]|security[.]capability$)/ || (/^system[.]posix_acl_/ && !$skips_acls) }
    attribute_names $path;
  return map {
    my $length = syscall $GET_ATTRIBUTE, $path, $_, $buffer, length $buffer;
    fail $path if $length < 0;
    ($_, substr $buffer, 0, $length);
  } sort @names;
}

# Blocks of zeros are omitted, so a hole equals the same range of written zeros.
sub contents {
  my ($path, $size) = @_;
  sysopen my $file, $path, O_RDONLY | O_NOFOLLOW or fail $path;
  # Cached pages would hide damage on the disk, and new ones would displace those of the apps. This is only advice.
  my $drop_cache = sub { syscall $ADVISE, fileno $file, 0, 0, $DONT_NEED };
  $drop_cache->();
  my ($digest, $offset, $cached) = (Digest::MD5->new, 0, 0);
  while ($offset < $size) {
    my $data = sysseek $file, $offset, $SEEK_DATA;
    if (!defined $data) { $!{ENXIO} ? last : fail $path }
    $offset = $data - $data % $BLOCK_BYTES;
    sysseek $file, $offset, 0 or fail $path;
    my $block = '';
    while (length $block < $BLOCK_BYTES) {
      last if !(sysread($file, $block, $BLOCK_BYTES - length $block, length $block) // fail $path);
    }
    $digest->add(pack('Q<', $offset), $block) if $block =~ /[^\0]/;
    $offset += $BLOCK_BYTES;
    $read += length $block;
    if (($cached += $BLOCK_BYTES) >= $MAX_CACHED_BYTES) { $drop_cache->(); $cached = 0 }
    report;
  }
  $drop_cache->();
  return $digest->digest;
}

sub visit {
  my ($path) = @_;
  my (undef, $inode, $mode, $links, $user, $group, $device, $size, @rest) = lstat $path or fail $path;
  # A nested subvolume leaves an empty directory in a snapshot, which `btrfs send` omits.
  return if S_ISDIR($mode) && $path ne '.' && ($inode == $EMPTY_SUBVOLUME_INODE || $inode == $SUBVOLUME_INODE);
  report;
  my $key = md5_hex $path;
  if (index($key, $prefix) == 0) {
    my @details =
        S_ISREG($mode) ? ($links, $size, $size ? contents($path, $size) : '')
      : S_ISLNK($mode) ? readlink($path) // fail($path)
      : S_ISBLK($mode) || S_ISCHR($mode) ? $device
      : ();
    my $bucket = $buckets{ substr $key, 0, length($prefix) + 2 } //= { digest => "\0" x 16, path => printable $path };
    # XOR makes the order irrelevant, so no directory has to be sorted in memory.
    $bucket->{digest} ^= md5 pack '(N/a)*', $path, $mode, $user, $group, @details, attributes $path;
    $bucket->{count}++;
    $files++ if !S_ISDIR($mode);
    # The hard links of a file share its blocks.
    $allocated += int(512 * $rest[-1] / ($links || 1));
  }
  return if !S_ISDIR($mode);
  # `btrfs receive` creates each file in the root directory, where it inherits that directory's default ACL.
  $skips_acls = grep { $_ eq $DEFAULT_ACL } attribute_names $path if $path eq '.';
  opendir my $directory, $path or fail $path;
  while (1) {
    $! = 0;
    my $name = readdir $directory;
    if (!defined $name) { $! ? fail $path : last }
    visit("$path/$name") if $name ne '.' && $name ne '..';
  }
}

$| = 1;
chdir $root or fail '.';
visit '.';
my @members = map {
  sprintf '"%s":{"digest":"%s","count":%u,"path":"%s"}', $_, unpack('H*', $buckets{$_}{digest}), @{ $buckets{$_} }{qw(count path)}
} keys %buckets;
print qq({"files":$files,"bytes":$allocated,"buckets":{), join(',', @members), "}}\n";
