# Waits for /tmp/write, then rewrites one of 256 pages in each given directory every second.
use strict;
sleep 1 until -e '/tmp/write';
my @files = map { open my $file, '>', "$_/pages" or die "$_: $!"; $file } @ARGV;
while (1) {
  for my $file (@files) {
    sysseek $file, 4096 * int rand 256, 0;
    syswrite $file, pack 'A4096', time or die $!;
  }
  sleep 1;
}
