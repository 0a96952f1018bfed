# What the weights behind students.csv were trained with, on top of config/distilled.yaml. They have the seed 0.

datasets:
  middeval3: {root: data/real_frames/MiddEval3}

training:
  aanet_first: {steps: 240, freeze_batch_norm_from: 180}
  first: {steps: 200, freeze_batch_norm_from: 150}
  design_second_0: {steps: 50}
