# Starts a second watchdog, lets the lease of some containers expire, and prints the milliseconds
# until all are frozen: time-freeze.pl PROJECT CONTAINER_ID...
use strict;
use warnings;
use File::Temp 'tempdir';
use Time::HiRes 'sleep';

my ($project, @ids) = @ARGV;
my $directory = tempdir('covey-fencing-XXXX', DIR => '/run', CLEANUP => 1);
my $cgroups = -e '/sys/fs/cgroup/cgroup.controllers' ? '/sys/fs/cgroup' : '/sys/fs/cgroup/freezer';

sub read_file { open my $file, '<', $_[0] or die "$_[0]: $!\n"; local $/; return <$file> }
sub write_file { open my $file, '>', $_[0] or die "$_[0]: $!\n"; print $file $_[1] }
sub now { int((split ' ', read_file('/proc/uptime'))[0] * 1000) }

my %is_ours = map { $_ => 1 } @ids;
open my $find, '-|', 'find', $cgroups, qw(-ignore_readdir_race -name freezer.state -o -name cgroup.events) or die "find: $!\n";
my @states = grep { chomp; m{/([0-9a-f]{64})/[^/]+$} && $is_ours{$1} } <$find>;
die "Some containers have no cgroup.\n" if @states != @ids;

sub wait_for_state {
  my ($pattern) = @_;
  for my $state (@states) { sleep 0.01 until read_file($state) =~ $pattern }
}

my $deadline = now() + 2000;
mkdir "$directory/watchdog" or die "$directory: $!\n";
write_file("$directory/lease.json", qq({"watched":["$project"]}));
write_file("$directory/watchdog/deadlines", "$project $deadline ${\ ($deadline + 600_000)}\n");
my $watchdog = open my $log, '-|', 'sh', '-c', 'exec timeout 60 covey-watchdog "$0" "$0" 2> "$0/log"', $directory or die "sh: $!\n";
alarm 60;
wait_for_state(qr/FROZEN|frozen 1/);
print now() - $deadline, "\n";
write_file("$directory/watchdog/deadlines", '');
wait_for_state(qr/THAWED|frozen 0/);
kill 'TERM', $watchdog;
