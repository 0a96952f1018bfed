# Omits the tall tiles of the template `compare`, so that only the paper's tiles of 64 x 64 pixels are used.

sups:
  sources: {each_network_tall: null, each_network_scene_stripes: null}
