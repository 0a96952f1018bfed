# Names the 272 pairs of KITTI raw behind our results, so that a whole copy of the data set gives the same pairs.

datasets:
  kitti_raw:
    splits:
      train:
        - 2011_09_26_drive_0001_sync/
        - 2011_09_26_drive_0002_sync/image_02/data/0000000000
        - 2011_09_26_drive_0002_sync/image_02/data/0000000001
        - 2011_09_26_drive_0002_sync/image_02/data/0000000002
        - 2011_09_26_drive_0002_sync/image_02/data/0000000003
        - 2011_09_26_drive_0002_sync/image_02/data/0000000004
        - 2011_09_26_drive_0002_sync/image_02/data/0000000005
        - 2011_09_26_drive_0002_sync/image_02/data/0000000006
        - 2011_09_26_drive_0002_sync/image_02/data/0000000007
        - 2011_09_26_drive_0002_sync/image_02/data/0000000008
        - 2011_09_26_drive_0002_sync/image_02/data/0000000009
        - 2011_09_26_drive_0005_sync/
